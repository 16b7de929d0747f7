// Package schema implements "moldau schema", a client for the Schema Registry
// REST API. It also exports the encoders and decoders that the produce and
// consume commands use for --schema.
package schema
