// Package registryclient manages the subjects and settings of a Schema Registry through its REST API.
//
// An error response is a *jsonapi.Error. To encode and decode records, use serde.Registry, which caches
// schemas.
package registryclient
