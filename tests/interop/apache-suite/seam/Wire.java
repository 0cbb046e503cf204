package seam;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.RequestHeader;

/** Single requests that no client offers. */
final class Wire {
	private Wire() {
	}

	static AbstractResponse call(Socket socket, AbstractRequest request) throws IOException {
		var header = new RequestHeader(request.apiKey(), request.version(), "seam", 0);
		ByteBuffer body = request.serializeWithHeader(header);
		var in = new DataInputStream(socket.getInputStream());

		socket.getOutputStream().write(ByteBuffer.allocate(Integer.BYTES + body.remaining())
			.putInt(body.remaining()).put(body).array());
		return AbstractResponse.parseResponse(ByteBuffer.wrap(in.readNBytes(in.readInt())),
			header);
	}
}
