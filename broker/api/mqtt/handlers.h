/* The handlers of protocol/schemas/mqtt.schema. */
#ifndef OTTLA_BROKER_API_MQTT_HANDLERS_H
#define OTTLA_BROKER_API_MQTT_HANDLERS_H

#include "broker/request/request.h"

/* MqttState, DescribeMqtt and DisconnectMqtt. */
void mqtt_coordinator_handle(struct request *request);

/* MqttClose and MqttRead. */
void mqtt_close_handle(struct request *request);
void mqtt_read_handle(struct request *request);

#endif
