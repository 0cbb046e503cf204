#include "connect/plugin.h"

#define PLUGIN(id) extern const struct plugin plugin_##id;
#include "connect/plugins.def"
#undef PLUGIN

const struct plugin *const plugins[] = {
#define PLUGIN(id) &plugin_##id,
#include "connect/plugins.def"
#undef PLUGIN
	NULL,
};
