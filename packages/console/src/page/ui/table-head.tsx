/** The header row of a table. */
export const TableHead = ({ columns }: { readonly columns: readonly string[] }) => (
  <thead>
    <tr>
      {columns.map((name) => (
        <th key={name}>{name}</th>
      ))}
    </tr>
  </thead>
);
