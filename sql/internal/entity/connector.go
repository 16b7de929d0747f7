package entity

import (
	"encoding/json"

	"github.com/moldau/moldau/internal/httpclient/connectclient"
)

// CreatedConnector ("connector_info") is the result of CREATE CONNECTOR. Info is Connect's response.
type CreatedConnector struct {
	Head
	Info json.RawMessage `json:"info"`
}

// DroppedConnector ("drop_connector") is the result of DROP CONNECTOR.
type DroppedConnector struct {
	Head
	Name string `json:"connectorName"`
}

// Connectors ("connector_list") is the result of SHOW CONNECTORS.
type Connectors struct {
	Head
	Connectors List[ConnectorInfo] `json:"connectors"`
}

// ConnectorInfo is an entry of Connectors.
type ConnectorInfo struct {
	Name  string `json:"name"`
	Type  string `json:"type"`
	Class string `json:"className"`
	State string `json:"state"`
}

// Plugins ("connector_plugins_list") is the result of SHOW CONNECTOR PLUGINS.
type Plugins struct {
	Head
	Plugins List[Plugin] `json:"connectorsPlugins"`
}

// Plugin is an entry of Plugins.
type Plugin struct {
	Class   string `json:"className"`
	Type    string `json:"type"`
	Version string `json:"version"`
}

// ConnectorDescription ("connector_description") is the result of DESCRIBE CONNECTOR.
type ConnectorDescription struct {
	Head
	Class   string          `json:"connectorClass"`
	Status  ConnectorStatus `json:"status"`
	Sources List[Source]    `json:"sources"`
	Topics  List[string]    `json:"topics"`
}

// ConnectorStatus is the status that Connect reports for a connector.
type ConnectorStatus struct {
	Name      string          `json:"name"`
	Connector WorkState       `json:"connector"`
	Tasks     List[WorkState] `json:"tasks"`
	Type      string          `json:"type"`
}

// WorkState is the state of a connector or of one of its tasks.
type WorkState = connectclient.State
