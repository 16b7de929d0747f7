// Package serve implements the commands that run a service, such as "moldau
// registry" and "moldau connect".
package serve
