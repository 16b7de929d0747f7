// Package peers forwards the requests for a consumer instance to the proxy that has it.
//
// The proxies share no state. A proxy asks all configured peers for the instance, with the caller's
// credentials. The addresses come only from the configuration, never from a request.
package peers
