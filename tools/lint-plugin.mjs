/** The lint rules that Oxlint does not have. */
const PUBLIC_FIELD_IN_PRIVATE_INITIALIZER =
  "PropertyDefinition[key.type='PrivateIdentifier'] MemberExpression[object.type='ThisExpression'][property.type='Identifier']:not(ArrowFunctionExpression *):not(FunctionExpression *)";
const message = 'In CommonJS builds private fields are set before public ones: set it in the constructor.';

const fieldOrder = {
  /** @param {{ report: (finding: object) => void }} context */
  create: (context) => ({ [PUBLIC_FIELD_IN_PRIVATE_INITIALIZER]: (node) => context.report({ node, message }) }),
};

export default { meta: { name: 'zkl' }, rules: { 'field-order': fieldOrder } };
