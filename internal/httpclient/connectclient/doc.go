// Package connectclient manages connectors through the REST API of a Connect worker.
//
// An error response is a *jsonapi.Error. The CLI prints the result types as JSON.
package connectclient
