// Declares CSS imports, which only the bundler uses.

declare module "*.css";
