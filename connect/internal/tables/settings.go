package tables

import "github.com/moldau/moldau/internal/service"

// The worker properties of the catalog. SettingPrefix also starts the properties of the object store.
const (
	SettingPrefix    = "moldau.tables."
	WarehouseSetting = SettingPrefix + "warehouse"
	TopicSetting     = SettingPrefix + "storage.topic"
)

// Settings returns the worker properties that do not concern the object store.
func Settings() []service.Setting {
	return []service.Setting{
		{Name: WarehouseSetting,
			Doc: "Location of the files of the built-in Iceberg catalog: an absolute path, or a URL such as " +
				"s3://BUCKET/PATH. All workers must see the same files. Without it, the catalog is disabled."},
		{Name: TopicSetting, Default: "_moldau-tables",
			Doc: "Topic that stores the state of the built-in catalog. Each warehouse needs its own."},
	}
}
