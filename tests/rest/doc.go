// Package rest tests the REST Proxy with real processes.
package rest
