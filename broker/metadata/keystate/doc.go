// Package keystate defines the cluster's encryption state in the metadata, and the controller's
// decisions about it (ADR 0042). It handles only wrapped keys, and performs no I/O.
//
// A broker proposes a ring, which becomes the next ring. Each broker reports when it has opened
// that ring. The controller then makes it the current ring, and only the current ring seals data.
// So no broker in service receives a batch whose key it does not have.
//
// The state consists of these metadata entries:
//
//	keys/versions                 the versions of the current and the next ring
//	keys/ring/VERSION/PART        a part of a Wrapped ring
//	keys/node/ID                  a node's Report
//	keys/mixed                    exists if topics existed when the first ring became current
//	keys/deleted/OFFSET/TOPIC ID  the name of a deleted topic
package keystate
