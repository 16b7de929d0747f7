// Package httpclient creates the clients for outbound HTTP requests.
//
// It defines four rules:
//   - Proxy. A request uses the proxy in the environment, unless the client is Direct or the server
//     is reachable only from this host. Requests between Moldau's own processes are Direct.
//   - TLS. A server is verified in the same way with and without a proxy.
//   - Redirects. A client follows none by default. FollowWrites and FollowReads never pass
//     credentials or a request body to another server.
//   - Size. ReadBody reports a response that exceeds its limit, instead of truncating it.
//
// The package does not retry requests, and it does not restrict their destinations. With a proxy,
// the dialer sees only the proxy's address, so a restriction must check URLs instead.
//
// Code that runs in the simulator obtains its clients from service.Host, which injects the dialer
// and the environment.
package httpclient
