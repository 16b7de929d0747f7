package quorum

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

func removeController(c *tool.Call, client *adminclient.Client) error {
	req := &kmsg.RemoveRaftVoterRequest{VoterID: c.Int("controller-id")}
	if req.VoterID < 0 {
		return tool.Failf("Invalid negative --controller-id: %d", req.VoterID)
	}
	var err error
	if req.VoterDirectoryID, err = java.ParseUUID(c.String("controller-directory-id")); err != nil {
		return tool.Failf("Failed to parse --controller-directory-id: %v", err)
	}
	verb := "DRY RUN of removing"
	if !c.Has("dry-run") {
		verb, err = "Removed", client.Change(adminclient.Controller(), req)
	}
	if err == nil {
		c.Printf("%s  KRaft controller %d with directory id %s\n", verb, req.VoterID, java.UUID(req.VoterDirectoryID))
	}
	return err
}

// notAController returns the error for a file that does not configure a controller.
func notAController(problem string) error {
	return tool.Failf("%s. Is this a valid controller configuration file?", problem)
}

// addController adds the node that the properties configure.
func addController(c *tool.Call, client *adminclient.Client, p tool.Properties) error {
	id, err := strconv.ParseInt(p["node.id"], 10, 32)
	dir, _, _ := strings.Cut(p["log.dirs"], ",")
	switch dir = cmp.Or(p["metadata.log.dir"], strings.TrimSpace(dir)); {
	case !c.Has("command-config"):
		return tool.Failf("You must supply the configuration file of the controller you are adding when using add-controller.")
	case p["node.id"] == "":
		return notAController("node.id not found in configuration file")
	case err != nil:
		return fmt.Errorf("invalid value %q for node.id: must be an integer", p["node.id"])
	case id < 0:
		return notAController("node.id was negative in configuration file")
	case !strings.Contains(p["process.roles"], "controller"):
		return notAController("process.roles did not contain 'controller' in configuration file")
	case dir == "":
		return notAController("Neither metadata.log.dir nor log.dirs were found")
	}
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.VoterID = int32(id)
	if req.VoterDirectoryID, err = directoryID(dir); err != nil {
		return err
	}
	if req.Listeners, err = controllerListeners(p); err != nil {
		return err
	}
	verb := "DRY RUN of adding"
	if !c.Has("dry-run") {
		verb, err = "Added", client.Change(adminclient.Controller(), req)
	}
	if err != nil {
		return err
	}
	var endpoints []string
	for _, l := range req.Listeners {
		endpoints = append(endpoints, endpoint(l.Name, l.Host, l.Port))
	}
	c.Printf("%s controller %d with directory id %s and endpoints: %s\n", verb, id, java.UUID(req.VoterDirectoryID), strings.Join(endpoints, ", "))
	return nil
}

func directoryID(dir string) ([16]byte, error) {
	meta, err := tool.LoadProperties(filepath.Join(dir, "meta.properties"))
	if err != nil {
		return [16]byte{}, tool.Failf("Unable to read meta.properties from %s: %v", dir, err)
	}
	if meta["directory.id"] == "" {
		return [16]byte{}, tool.Failf("No directory id found in %s", dir)
	}
	return java.ParseUUID(meta["directory.id"])
}

// controllerListeners returns the advertised address of each controller listener.
func controllerListeners(p tool.Properties) (listeners []kmsg.AddRaftVoterRequestListener, err error) {
	addresses := map[string]string{}
	for listener := range strings.SplitSeq(p["listeners"]+","+p["advertised.listeners"], ",") {
		name, address, _ := strings.Cut(strings.TrimSpace(listener), "://")
		addresses[strings.ToUpper(name)] = address
	}
	if p["controller.listener.names"] == "" {
		return nil, notAController("controller.listener.names was not found")
	}
	for _, name := range java.Split(strings.ToUpper(strings.ReplaceAll(p["controller.listener.names"], " ", "")), ",") {
		host, portText, _ := net.SplitHostPort(addresses[name])
		port, err := strconv.ParseUint(portText, 10, 16)
		if err != nil {
			return nil, tool.Failf("Cannot find information about controller listener name: %s", name)
		}
		listeners = append(listeners, kmsg.AddRaftVoterRequestListener{Name: name, Host: cmp.Or(host, "localhost"), Port: uint16(port)})
	}
	return listeners, nil
}
