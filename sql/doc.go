// Package sql is the streaming SQL service. It runs ksqlDB's language and REST API on package streams,
// with any Kafka cluster.
//
// The implementation is below internal. Imports point down this list:
//
//	rest               the REST API, HTTP/2 streaming and WebSockets
//	pgwire             PostgreSQL's protocol and system catalog
//	engine             executes statements for callers, and runs the queries
//	command            the command topic, which all servers apply in order
//	entity, setting    the results of statements, and the properties
//	upstream           the clients of the schema registry and Connect
//	exec               turns a plan into a Streams topology
//	plan, catalog      the planner, and the streams, tables and queries that it knows
//	pgwire/pgquery     runs queries that end by PostgreSQL's rules, with pgsyntax, pgfunc and pgvalue
//	format             the formats of keys and values
//	expr, function     type checking and compilation of expressions; the functions
//	wasm               user-defined functions
//	parser, ast        the syntax
//	row, types         values and their types
package sql
