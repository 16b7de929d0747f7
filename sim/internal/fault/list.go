package fault

import "slices"

// All returns all faults in a fixed order.
func All() []Fault {
	return slices.Concat(processFaults(), networkFaults(), diskFaults(), clockFaults())
}
