package mark

// Label is the pprof label that holds the process name on all goroutines of a simulated process.
const Label = "process"
