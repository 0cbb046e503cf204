/* The resource types of DescribeConfigs and AlterConfigs. Source: ConfigResource.java. */
#ifndef KAVKA_WIRE_CONFIG_RESOURCE_H
#define KAVKA_WIRE_CONFIG_RESOURCE_H

enum config_resource {
	CONFIG_RESOURCE_TOPIC = 2,
	CONFIG_RESOURCE_BROKER = 4,
	CONFIG_RESOURCE_BROKER_LOGGER = 8,
	CONFIG_RESOURCE_CLIENT_METRICS = 16,
	CONFIG_RESOURCE_GROUP = 32,
};

#endif
