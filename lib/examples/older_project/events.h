/* All that the rest of the project sees of taskwire. It is valid C, and C++ of any standard. */
#pragma once

#ifdef __cplusplus
extern "C" {
#endif

struct events;

/* Connects in the background, and keeps trying. Returns a null pointer if the URL is invalid. */
struct events* events_open(const char* url);
/* Sends a text to an existing queue. Any thread may call it, and it never waits. */
void events_emit(struct events* sender, const char* queue, const char* text);
/* Waits for the last confirms, and frees the sender. Returns the number of unconfirmed events. */
int events_close(struct events* sender);

#ifdef __cplusplus
}
#endif
