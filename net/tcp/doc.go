// Package tcp implements transport.Network with real sockets.
//
// On Linux, Read and Write bypass Go's scheduler; see stream.
//
// WriteVec uses writev. On Linux, SendFile uses sendfile with an explicit offset, so any number of
// connections can send the same file concurrently. On other systems, and for files without a
// descriptor, it copies the data. Sockets use TCP_NODELAY, and send a keep-alive probe after 15
// seconds of silence.
//
// TLS is in net/tlsnet. Under wasip1 there are no sockets, and every call fails with
// errors.ErrUnsupported.
//
// Name lookups run independently of the dials that need them. A slow name server therefore delays a
// connection, but cannot prevent it permanently.
//
// A Conn has no goroutine of its own. A Network caches resolved names, and each lookup has a
// goroutine that runs for at most 30 seconds.
package tcp
