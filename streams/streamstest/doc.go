// Package streamstest runs a topology without a broker, with time in the test's
// hands.
//
//	d := streamstest.New(t, topology)
//	clicks := streamstest.Input(d, "clicks", streams.String{}, streams.String{})
//	counts := streamstest.Output(d, "counts", streams.String{}, streams.Int64{})
//	clicks.Send("wren", "/home", noon)
//	counts.Read()
//
// Each record is processed when it is sent. With Faults, records wait for the next Read
// or update of a global table: then tasks run in an order that the seed chooses, crash
// between output, state and commit, lose their disks, and are taken over while they still
// run. An application that is right gives the same final results for every seed.
package streamstest
