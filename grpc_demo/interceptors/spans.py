"""OpenTelemetry tracing: one server span per RPC, within the caller's trace."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from splitbrain._runtime.extras import how_to_install
from splitbrain.grpc_demo.interceptors.base import (
    Behaviour,
    Interceptor,
    metadata_of,
    service_of,
    status_of,
)


class Spans(Interceptor):
    """Appends an OpenTelemetry span for each RPC to ``path``, one JSON object per line.

    Raises:
        RuntimeError: If OpenTelemetry (the ``tracing`` extra) is not installed.
    """

    def __init__(self, path: Path, node: str) -> None:
        super().__init__()
        try:
            from opentelemetry.sdk.resources import Resource
            from opentelemetry.sdk.trace import TracerProvider
            from opentelemetry.sdk.trace.export import BatchSpanProcessor, ConsoleSpanExporter
        except ImportError:
            why = f"traces need OpenTelemetry; {how_to_install('tracing')}"
            raise RuntimeError(why) from None
        self._file = open(path, "a")  # noqa: SIM115 (closed by close)
        resource = Resource.create({"service.name": "splitbrain", "service.instance.id": node})
        self._provider = TracerProvider(resource=resource)
        exporter = ConsoleSpanExporter(
            out=self._file, formatter=lambda span: f"{span.to_json(indent=None)}\n"
        )
        processor = BatchSpanProcessor(exporter, schedule_delay_millis=500)
        self._provider.add_span_processor(processor)
        self._tracer = self._provider.get_tracer("splitbrain")

    async def around(self, method: str, behaviour: Behaviour, request: Any, context: Any) -> Any:
        """Serve the call inside a span, which becomes the parent of any nested calls."""
        from opentelemetry.trace import SpanKind, Status, StatusCode
        from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

        sent = {"traceparent": str(metadata_of(context).get("traceparent", ""))}
        parent = TraceContextTextMapPropagator().extract(sent)
        attributes = {"rpc.system": "grpc", "rpc.service": service_of(method)}
        with self._tracer.start_as_current_span(
            method[1:],
            parent,
            SpanKind.SERVER,
            attributes,
            record_exception=False,
            set_status_on_exception=False,
        ) as span:
            try:
                return await behaviour(request, context)
            finally:
                code = status_of(context)
                span.set_attribute("rpc.grpc.status_code", code.value[0])
                if code.value[0]:
                    span.set_status(Status(StatusCode.ERROR, code.name))

    def close(self) -> None:
        """Flush buffered spans and close the file."""
        self._provider.shutdown()
        self._file.close()
