// Package reread decides what a polling source does when its server may have been restored from an
// older copy (ADR 0116). Ordinary updates and deletes can look like a restore, and records that are
// sent twice cannot be taken back. Only proof or the user's consent therefore moves a position back.
package reread

import "github.com/moldau/moldau/connect/sdk"

// Property is the property with which a user lets a suspicion move the position back.
const Property = "reread.on.suspected.restore"

// Key returns the definition of Property.
func Key(group string) sdk.Key {
	return sdk.Key{
		Name: Property, Type: sdk.Bool, Default: "false", Group: group,
		Doc: "Whether the source reads records again if it only suspects that the server was restored from an older copy. " +
			"Ordinary updates and deletes can then cause duplicates. By default, the status reports the suspicion.",
	}
}

// Finding is a sign of a restore.
type Finding struct {
	// Subject names the table or the server, and Evidence says what the source has observed.
	Subject, Evidence string
	// Proven is true if the evidence comes from the server, and applications cannot cause it.
	Proven bool
}

// Decide returns whether the source must read records again, and the message for the task's status.
// The source stores that message in its horizon, so it remains until the user changes the offsets.
func (f Finding) Decide(c *sdk.Config) (again bool, message string) {
	const clearing = " To clear this message, stop the connector and set the same offsets"
	message = f.Subject + " may have been restored from an older copy: " + f.Evidence + "."
	if f.Proven {
		message = f.Subject + " has returned to an older state: " + f.Evidence + "."
	}
	if f.Proven || c.Bool(Property) {
		return true, message + " The connector reads the affected records again, but consumers may retain records that no longer exist." + clearing
	}
	return false, message + " Ordinary updates and deletes can have the same effect, so the connector continues from its offset." +
		" After a restore, the topic may lack records: stop the connector and reset its offsets." + clearing
}
