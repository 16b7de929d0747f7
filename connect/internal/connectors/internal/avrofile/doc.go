// Package avrofile writes Avro object container files. The same input always gives the same file.
//
//	"Obj" 1, map of metadata, sync marker
//	blocks of: count long, size long, values, sync marker
package avrofile
