// Package user implements "moldau user", which manages SCRAM credentials.
package user
