// Package faketoken tests OAuth clients against the responses that token endpoints send. Every
// component that requests tokens runs the same cases.
package faketoken
