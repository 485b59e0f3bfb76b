// A relay in Qt's loop. It uses no descriptor, so it also suits Windows.
#include <QCoreApplication>

#include "loop_relay.hpp"

/// Qt discards pending events when their receiver is destroyed, so none reaches a destroyed client.
class relay : public QObject {
  public:
    relay() { start_relay(client_); }

  private:
    void wake() { QCoreApplication::postEvent(this, new QEvent{QEvent::User}); }
    void customEvent(QEvent* /*event*/) override {
        client_.dispatch();
        if (client_.is_closed())
            QCoreApplication::quit();
    }

    taskwire::loop_client client_{relay_options(), {.on_wake = [this] { wake(); }}};
};

int main(int argc, char** argv) {
    const QCoreApplication application{argc, argv};
    relay service;
    return QCoreApplication::exec();
}
