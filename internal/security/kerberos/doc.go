// Package kerberos implements both sides of the SASL mechanism GSSAPI (RFC 4752) with Kerberos 5
// (RFC 4120, RFC 4121), configured as Kafka configures it.
//
// An Acceptor verifies the tickets of clients with a keytab. It never contacts a KDC. An Initiator
// obtains tickets from a KDC, with a keytab or with the credential cache that kinit writes. Both
// reread their files, so a key can be rotated without a restart.
//
// The package supports the four AES encryption types. It negotiates no SASL security layer, as
// Kafka does: TLS protects the data. The ciphers and the ASN.1 types come from gokrb5 (ADR 0038).
//
// The caller supplies the clock, the files and the network in a Host. No error contains a key.
package kerberos
