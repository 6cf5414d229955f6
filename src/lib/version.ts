// Versions of this product and of the nats-server release that it is compatible with.

/** The product's own version. */
export const PRODUCT_VERSION = "0.5.0";

/**
 * The nats-server release whose protocols and monitoring fields this product implements. Tools compare it.
 */
export const NATS_VERSION = "2.15.2";
