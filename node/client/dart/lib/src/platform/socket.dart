const subprotocol = 'imroute.v1.json';

/// A WebSocket of the platform.
abstract interface class Socket {
  /// May be called between [SocketListener.onOpen] and the end of the socket.
  void send(String text);

  /// Closes the socket or gives up opening it. The listener gets no further call.
  void close();
}

/// Gets the events of a [Socket], but none during a call to it.
abstract interface class SocketListener {
  void onOpen();

  void onMessage(String text);

  /// The browser is discarding the page. What is sent during this call may still go out.
  void onPageClosed();

  /// The last call. [code] is the close code of the WebSocket, or 0.
  void onClose(int code, String reason);
}
