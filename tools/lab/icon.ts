/** The favicon of the lab and the site. */
export const ICON =
  "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'%3E%3Cpath fill='%232b62cc' d='M2 14 0 4l5 3 3-6 3 6 5-3-2 10z'/%3E%3C/svg%3E";
