package plant

import "github.com/moldau/moldau/sim/internal/mutant"

// None is the name that selects no bug in the combined guest. Its runs are the controls of a search.
const None = "none"

// Combined is the source of one guest that contains the planted bugs. An option selects a bug when
// a run starts. The guest must be built with the explore tag.
type Combined struct {
	// Files holds the modified files, keyed by path relative to the module root.
	Files map[string][]byte
	// Selections holds the option that selects each bug, by name. It must be the first option.
	Selections map[string]string
	// Omitted holds the reason for each bug that needs a separate guest, by name.
	Omitted map[string]error
}

// Combine returns the combined source of all plants for the module at root.
func Combine(root string) *Combined {
	all := All()
	c := &Combined{Selections: map[string]string{None: mutant.Selection(len(all), nil)}, Omitted: map[string]error{}}
	variants := mutant.NewVariants(root)
	for number, p := range all {
		files, err := p.Files(root)
		if err == nil {
			err = variants.Add(number, files)
		}
		if err != nil {
			c.Omitted[p.Name] = err
			continue
		}
		c.Selections[p.Name] = mutant.Selection(len(all), []int{number})
	}
	c.Files = variants.Files()
	return c
}
