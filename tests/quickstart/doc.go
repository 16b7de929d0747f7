// Package quickstart checks that the commands in README.md and in the manual
// work as written. The tests run the commands against a real node and compare
// the output with the "# prints:" comments. They change only the addresses,
// because tests cannot use fixed ports.
//
// In the tutorial and the how-to pages, the language of a code block determines
// how it is tested:
//
//   - An "sh" block is run. The blocks of a page share a node and a directory.
//   - On the pages about a generated cluster, an "sh" block runs on test hosts under systemd.
//   - On the page about application tests, an "sh" block runs in a new project. See wrappers_test.go.
//   - A "bash" block is not run. Use it for commands that need a cluster, Docker
//     or a second terminal.
//   - A "go" block with a package clause is compiled. Blocks of one page with the
//     same package name form one package, and its tests are run.
//   - A block with a file name after its language, such as "go main.go", is saved
//     under that name for the shell blocks that follow.
//
// The Go examples in the manual of the latest release must also compile and run unchanged. See released_test.go.
package quickstart
