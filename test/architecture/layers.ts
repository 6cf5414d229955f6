// The folders of src in layers. ARCHITECTURE.md says what each one is for.

/** Highest first. A folder may import from lower layers; folders of the same layer do not import each
 *  other. */
export const LAYERS: readonly (readonly string[])[] = [
  ["cli"],
  ["appliance"],
  ["monitoring"],
  ["config"],
  ["server"],
  ["router", "tunnel"],
  ["connection"],
  ["wan"],
  ["access"],
  ["interest"],
  ["protocol"],
  ["lib"],
];
