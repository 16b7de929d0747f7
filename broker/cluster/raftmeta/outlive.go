package raftmeta

import "errors"

// errGone means that the file system or the network terminated the calling goroutine.
var errGone = errors.New("the node is gone")

// outlive runs f on a separate goroutine and waits for it. After a simulated crash, the node's file
// system and network terminate any goroutine that calls them. Raft's goroutines for snapshots and
// leadership transfers must survive that, because other Raft goroutines wait for their results
// unconditionally.
func outlive(f func() error) error {
	err := errGone
	done := make(chan struct{})
	go func() {
		defer close(done)
		err = f()
	}()
	<-done
	return err
}
