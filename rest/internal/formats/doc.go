// Package formats converts keys and values between the JSON of the REST Proxy and the bytes of
// records. It finds, registers and caches schemas for each caller. Numbers stay text, unless a schema
// gives them a type.
package formats
