// Package layout describes keys and values that do not identify their own format: Protobuf without
// a schema ID, and the windowed keys of Streams and SQL. A layout comes from the configuration, the
// SQL catalog or the user. The data itself only leads to a suggestion.
package layout
