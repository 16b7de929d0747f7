package user

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
)

func keepACLsFlag(c *cobra.Command) *bool {
	return c.Flags().Bool("keep-acls", false, "let a new user have the access that its name already has")
}

// checkInherited lists the access that the name of a new user already has, and returns an error unless it is accepted.
func checkInherited(a *clikit.App, name string, access []string, accepted bool) error {
	if len(access) == 0 {
		return nil
	}
	printList(a, "The name "+name+" already has this access:", access)
	if accepted {
		return nil
	}
	return fmt.Errorf("the new user would inherit that access: accept it with --keep-acls, "+
		"or first run 'moldau user remove %s --remove-acls'", name)
}

func printList(a *clikit.App, title string, lines []string) {
	fmt.Fprintln(a.Err, title)
	for _, line := range lines {
		fmt.Fprintf(a.Err, "  %s\n", clikit.Printable(line))
	}
}
