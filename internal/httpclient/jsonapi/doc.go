// Package jsonapi sends the requests of the Schema Registry and Connect clients. Both APIs exchange JSON
// and report errors in the same form.
package jsonapi
