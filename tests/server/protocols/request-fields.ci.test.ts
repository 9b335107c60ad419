/** A field that is added to a request compiles although nothing reads it. This test fails then. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { DescMessage, DescService } from '@bufbuild/protobuf';
import * as protocol from '@zkl/protocol';
import ts from 'typescript';
import { expect, it } from 'vitest';

const API = fileURLToPath(new URL('../../../packages/server/src/api', import.meta.url));

/** The fields of all requests and of the messages in them, as `Message.field`. */
function requestFields(): string[] {
  const services = (Object.values(protocol) as DescService[]).filter(
    (each) => each.kind === 'service' && each.typeName.startsWith('zkl.'),
  );
  const messages = new Set<DescMessage>(services.flatMap(({ methods }) => methods.map(({ input }) => input)));
  for (const { fields } of messages) for (const { message } of fields) if (message) messages.add(message);
  return [...messages].flatMap(({ name, fields }) => fields.map(({ localName }) => `${name}.${localName}`));
}

/** The fields of generated messages that the server's handlers access, destructure or switch on. */
function readFields(): Set<string> {
  const files = readdirSync(API, { recursive: true, encoding: 'utf8' })
    .filter((file) => /(?<!\.test)\.ts$/.test(file))
    .map((file) => join(API, file));
  const program = ts.createProgram(files, {
    strict: true,
    target: ts.ScriptTarget.ESNext,
    module: ts.ModuleKind.NodeNext,
    customConditions: ['@zkl/source'],
  });
  const checker = program.getTypeChecker();
  const read = new Set<string>();
  const note = (holder: ts.Node, property: string, field = property): void => {
    const symbol = checker.getTypeAtLocation(holder).getNonNullableType().getProperty(property);
    for (const declaration of symbol?.declarations ?? []) {
      if (declaration.getSourceFile().fileName.includes('/gen/'))
        read.add(`${ts.findAncestor(declaration, ts.isTypeAliasDeclaration)?.name.text}.${field}`);
    }
  };
  const noteOneof = (subject: ts.Expression, value: ts.Expression): void => {
    if (ts.isPropertyAccessExpression(subject) && subject.name.text === 'case' && ts.isStringLiteral(value))
      note(subject.expression, 'case', value.text);
  };
  /** A parameter of another type than the message lists the fields that its function reads. */
  const noteArgument = (argument: ts.Expression): void => {
    const spread = ts.isObjectLiteralExpression(argument) ? argument.properties.find(ts.isSpreadAssignment) : undefined;
    const message = spread?.expression ?? argument;
    if (message.getText() !== 'request') return;
    const parameter = checker.getContextualType(argument);
    if (parameter?.getProperty('$typeName') !== undefined) return;
    for (const { name } of parameter?.getProperties() ?? []) note(message, name);
  };
  const visit = (node: ts.Node): void => {
    if (ts.isPropertyAccessExpression(node)) note(node.expression, node.name.text);
    if (ts.isBindingElement(node)) note(node.parent, (node.propertyName ?? node.name).getText());
    if (ts.isCallOrNewExpression(node)) node.arguments?.forEach(noteArgument);
    if (ts.isCaseClause(node)) noteOneof(node.parent.parent.expression, node.expression);
    if (ts.isBinaryExpression(node)) noteOneof(node.left, node.right);
    ts.forEachChild(node, visit);
  };
  for (const file of files) visit(program.getSourceFile(file)!);
  return read;
}

/** Clients must send these, or servers of 0.13 would silently hide errors and rollbacks. */
const FOR_OLD_SERVERS = ['AttachHello.codes', 'AttachHello.handlesRollback'];

it('the server reads every field of every request', () => {
  const [fields, read] = [requestFields(), readFields()];
  expect(fields).toContain('CreateRequest.path');
  expect(fields.filter((field) => !read.has(field))).toEqual(FOR_OLD_SERVERS);
});
