// Package mongodb holds the tests that run the MongoDB connectors against real servers. The
// connectors are in the packages source and sink.
package mongodb
