//go:build wasip1

// Command wasmworker does nothing when it is built for wasip1.
package main

func main() {}
