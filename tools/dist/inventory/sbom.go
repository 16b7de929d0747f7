package inventory

import (
	"encoding/hex"
	"encoding/json"
	"time"
)

// object is a JSON object. encoding/json sorts its keys.
type object = map[string]any

// sbom returns the bill of materials as CycloneDX 1.6 JSON. It has no serial number, because a random
// value would make the packages differ between builds.
func (v *inventory) sbom(version string, date time.Time) (string, error) {
	var components []object
	var references []string
	for _, c := range v.components {
		entry := object{"type": "library", "bom-ref": c.purl, "name": c.name, "version": c.version, "purl": c.purl, "licenses": licenseList(c.licenses...)}
		// This checksum covers a list of files, so it does not belong in "hashes".
		if c.goSum != "" {
			entry["properties"] = []object{{"name": "moldau:go-sum", "value": c.goSum}}
		}
		components = append(components, entry)
		references = append(references, c.purl)
	}
	text, err := json.MarshalIndent(object{
		"bomFormat": "CycloneDX", "specVersion": "1.6", "version": 1,
		"metadata": object{
			"timestamp": date.UTC().Format(time.RFC3339),
			"component": object{
				"type": "application", "bom-ref": v.module, "name": v.module, "version": version, "licenses": licenseList("Apache-2.0"),
				"hashes": []object{{"alg": "SHA-256", "content": hex.EncodeToString(v.sha256[:])}},
			},
		},
		"components":   components,
		"dependencies": []object{{"ref": v.module, "dependsOn": references}},
	}, "", "  ")
	return string(text) + "\n", err
}

func licenseList(ids ...string) (list []object) {
	for _, id := range ids {
		list = append(list, object{"license": object{"id": id}})
	}
	return list
}
