// Where the predictor takes and leaves chunks in its memory. The AssemblyScript compiler reads this file too,
// so it may only contain plain constants.

/** The coded chunk of any predictor: as much as a frame can hold. A byte has at most 9 decisions with 13 bits
 *  each, so that any chunk fits. */
export const CODED = 0;
export const CODED_PAGES = 1;

/** The models follow, one for each predictor, in pages of 64 KiB. The system only provides the parts that are
 *  written. */
export const MODEL_PAGES = 16;

/** A model begins with its plain chunk, which has at most this many bytes. */
export const PLAIN_BYTES = 4096;
