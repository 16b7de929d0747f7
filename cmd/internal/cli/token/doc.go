// Package token implements the token command, which manages delegation tokens.
package token
