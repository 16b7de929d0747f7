package setup

// Summary describes what the seed chose for a run, in words for the user.
type Summary struct {
	Cluster  string   `json:"cluster"`
	Topics   []string `json:"topics"`
	Features []string `json:"features"`
	Clients  []string `json:"clients"`
	Faults   []string `json:"faults"`
	// ChecksOff lists the checkers that the scenario or an option has turned off.
	ChecksOff []string `json:"checksOff,omitempty"`
	// Offered lists all features of a generated run, and Settings the settings that it drew from their definitions.
	Offered  []string `json:"offered,omitempty"`
	Settings []string `json:"settings,omitempty"`
}
