// Package outline describes an Avro, JSON or Protobuf schema for the console's pages: as a table of
// fields, and as a sample value in the JSON form that package serde accepts.
//
// Schemas can be recursive, and a short schema can describe a value of exponential size. Both results
// therefore have limits.
package outline
