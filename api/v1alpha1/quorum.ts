/** The message of the `NotReady` finding that precedes those about each member. The web UI makes it a heading. */
export const QUORUM_LOST = 'etcd has lost quorum';
