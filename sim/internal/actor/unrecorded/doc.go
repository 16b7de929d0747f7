// Package unrecorded has the clients that send random or invalid requests. Their requests are not in
// the history. They check the responses themselves, or rely on the checks of the nodes' state.
package unrecorded
