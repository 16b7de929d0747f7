// Package iothread executes writes that wait for the disk on threads of their own. It exists only for Linux.
//
// An ordinary system call wakes Go's monitor thread. That thread then polls until the call has lasted long
// enough, takes the caller's processor and wakes another thread to run it. For a commit of a few kilobytes,
// those switches cost as much CPU time as the write.
//
//	goroutine ── signals start ──► thread: pwrite, for as long as the disk takes
//	(waits in Go's poller) ◄── signals end ──┘
//
// To the scheduler, such a thread is in one system call for its whole life. It therefore holds no processor,
// and a garbage collection does not wait for it. A hung disk or a frozen file system stops only that thread
// and the goroutine that waits for it. Linux's asynchronous I/O cannot promise that, because its submission
// blocks on a frozen file system (ADR 0121).
package iothread
