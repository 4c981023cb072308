/* The handlers of protocol/schemas/mqtt.schema. */
#ifndef OTTLA_FEATURES_MQTT_API_HANDLERS_H
#define OTTLA_FEATURES_MQTT_API_HANDLERS_H

#include "broker/request/request.h"
#include "messages/mqtt.h"

/* MqttState, DescribeMqtt and DisconnectMqtt. */
void mqtt_coordinator_handle(struct request *request);

/* Responds to a DescribeMqtt of one session, after it has counted the backlog that follows from the
 * coordinator's response. */
void mqtt_backlog_respond(struct request *request, const struct describe_mqtt_response *stored);

/* MqttClose and MqttRead. */
void mqtt_close_handle(struct request *request);
void mqtt_read_handle(struct request *request);

#endif
